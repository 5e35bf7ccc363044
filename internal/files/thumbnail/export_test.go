package thumbnail

var NoisyJPEG = noisyJPEG

func (s *Service) HasRendered() bool { return s.recent.Len() > 0 }
